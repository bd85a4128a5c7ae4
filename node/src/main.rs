//! The program `node`.

fn main() -> std::process::ExitCode {
    decury_platform::version::set_commit(decury_commit::commit!());
    decury_node::runtime::program::main(decury_model::Program::Node)
}
