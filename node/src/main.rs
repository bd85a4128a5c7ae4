//! The program `node`.

fn main() -> std::process::ExitCode {
    decury_node::runtime::program::main(decury_model::Program::Node)
}
