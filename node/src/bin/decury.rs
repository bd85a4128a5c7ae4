//! The program `decury`.

fn main() -> std::process::ExitCode {
    decury_node::runtime::program::main(decury_model::Program::Decury)
}
