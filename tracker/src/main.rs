//! The program `tracker`.

/// The main loop allocates changes, and the store's thread frees them. The system's allocator is slow at that.
#[cfg(all(target_os = "linux", feature = "mimalloc"))]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    decury_platform::version::set_commit(decury_commit::commit!());
    decury_tracker::program::main(decury_platform::arguments::of_this_process())
}
