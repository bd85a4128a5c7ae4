//! The module `decury._native`. The Python package beside it adds the types, the documentation and asyncio.
//!
//! Only the threads that use a replica's state take Python's lock, and no call holds it while it waits.

mod bell;
mod call;
mod errors;
mod events;
mod figures;
mod handles;
mod news;
mod process;
mod replica;

use decury::chat;
use pyo3::prelude::*;

#[pyfunction]
fn chat_write(text: &str, reply_to: Option<&str>) -> PyResult<Vec<u8>> {
    match reply_to {
        Some(id) => Ok(chat::reply(id.parse().map_err(errors::invalid)?, text)),
        None => Ok(chat::text(text)),
    }
}

#[pyfunction]
fn chat_read(payload: &[u8]) -> Option<(String, Option<String>)> {
    chat::read(payload).map(|line| (line.text().into_owned(), line.reply_to.map(|id| id.to_string())))
}

#[pymodule]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    news::collect_logs();
    module.add("VERSION", env!("CARGO_PKG_VERSION"))?;
    module.add_class::<call::Call>()?;
    module.add_class::<bell::Bell>()?;
    module.add_class::<bell::Waker>()?;
    module.add_class::<events::Origin>()?;
    module.add_class::<handles::Node>()?;
    module.add_class::<handles::Group>()?;
    module.add_class::<replica::Replica>()?;
    module.add_function(wrap_pyfunction!(replica::release_states, module)?)?;
    module.add_function(wrap_pyfunction!(news::next_news, module)?)?;
    module.add_function(wrap_pyfunction!(process::check_process, module)?)?;
    module.add_function(wrap_pyfunction!(chat_write, module)?)?;
    module.add_function(wrap_pyfunction!(chat_read, module)?)
}
