//! The engine of the lesson as a WebAssembly module. `node/web/src/lesson/page/embedded.js` calls it.
//!
//! A request and its answer pass through one buffer in the module's memory. That needs neither generated bindings nor a tool for them.
//!
//! The target is WASI, for which `ring` needs no bindings either.

use std::cell::RefCell;

use decury_playground::Playground;

thread_local! {
    static PLAYGROUND: RefCell<Playground> = RefCell::default();
    static BUFFER: RefCell<Vec<u8>> = RefCell::default();
}

/// Gives the buffer this length, and returns its address.
#[expect(unsafe_code, reason = "an export needs a fixed name")]
#[unsafe(no_mangle)]
pub extern "C" fn playground_buffer(length: usize) -> *mut u8 {
    BUFFER.with_borrow_mut(|buffer| {
        buffer.resize(length, 0);
        buffer.as_mut_ptr()
    })
}

/// Replaces the request in the buffer by its answer, and returns the length of that.
#[expect(unsafe_code, reason = "an export needs a fixed name")]
#[unsafe(no_mangle)]
pub extern "C" fn playground_answer() -> usize {
    BUFFER.with_borrow_mut(|buffer| {
        let answer =
            PLAYGROUND.with_borrow_mut(|playground| playground.answer(&String::from_utf8_lossy(buffer)));
        *buffer = answer.into_bytes();
        buffer.len()
    })
}
