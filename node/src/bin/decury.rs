//! The program `decury`.

fn main() -> std::process::ExitCode {
    decury_node::program::main(decury_node::model::Program::Decury)
}
