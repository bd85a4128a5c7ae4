//! The README's picture: a real session at a real terminal, drawn as SVG.

use vt100::{Cell, Color, Screen};

use crate::harness::TestWorld;
use crate::pseudo_terminal::PseudoTerminal;

const PICTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/session.svg");
/// The command that draws the picture again. Without the first half, cargo would not rebuild the programs.
const UPDATE: &str = "cargo build --release --workspace --locked && \
                      UPDATE_PICTURE=1 cargo test --release --workspace --locked --test e2e picture";

/// The terminal's sixteen colours, chosen for a dark window.
const COLOURS: [&str; 16] = [
    "#484f58", "#ff7b72", "#56d364", "#e3b341", "#79c0ff", "#d2a8ff", "#56d4dd", "#e6edf3", "#6e7681",
    "#ffa198", "#aff5b4", "#f2cc60", "#a5d6ff", "#ffb3d9", "#b3f0ff", "#ffffff",
];
const LINE_HEIGHT: usize = 21;

/// Plays the conversation of the README's picture, and checks that the picture shows it.
///
/// Further rows are allowed, because a busy machine may cause further notices.
#[test]
fn the_picture_in_the_readme_shows_a_real_session() {
    let drawn = conversation();
    if std::env::var_os("UPDATE_PICTURE").is_some() {
        std::fs::write(PICTURE, svg(&drawn)).unwrap();
    }
    let picture = std::fs::read_to_string(PICTURE).unwrap();
    let mut rows = drawn.iter();
    for line in picture.lines().filter(|line| line.starts_with("<tspan")) {
        assert!(rows.any(|row| row == line), "no longer true: {line}\nDraw the picture again: {UPDATE}");
    }
}

/// Lets three people talk while one of them crashes and returns. Returns the rows of ann's screen.
fn conversation() -> Vec<String> {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments = ["--tracker", &tracker.address, "--join", "lobby"];
    let mut ann =
        PseudoTerminal::shell(&world, "ann", &[("DECURY_TRACKER", &tracker.address), ("USER", "ann")]);
    ann.press("decury --join lobby\r");
    ann.until_line("your name [ann]:");
    ann.press("\r");
    ann.until_row("you are talking to #lobby (1 here) - !help");
    let mut bob = world.node("bob", &arguments);
    ann.until_row("bob joined #lobby (2 here)");
    let mut cleo = world.node("cleo", &arguments);
    ann.until_row("cleo joined #lobby (3 here)");

    ann.press("the ship has lost its internet. can anyone read this?\r");
    bob.hears("lobby", "ann", "the ship has lost its internet. can anyone read this?");
    bob.types("yes! we are our own internet now");
    ann.until_row("#lobby bob: yes! we are our own internet now");
    cleo.types("loud and clear. my battery is at 1 %, though");
    ann.until_row("#lobby cleo: loud and clear. my battery is at 1 %, though");
    cleo.kill();
    ann.until_row("cleo disconnected from #lobby (2 here)");

    ann.press("quick, before she is back: who bakes her birthday cake?\r");
    bob.hears("lobby", "ann", "quick, before she is back: who bakes her birthday cake?");
    bob.types("me! chocolate. not a word to her");
    ann.until_row("#lobby bob: me! chocolate. not a word to her");
    bob.types("!p ann psst, I have never baked a cake");
    ann.until_row("[private] bob: psst, I have never baked a cake");
    ann.press(">> bob: I'll help you\r");
    bob.event("her answer", |event| event["event"] == "private" && event["text"] == "I'll help you");

    let mut cleo = world.node("cleo", &arguments);
    cleo.hears("lobby", "bob", "me! chocolate. not a word to her");
    ann.until_row("cleo joined #lobby (3 here)");
    cleo.types("found a charger, and everything I missed. I love chocolate!");
    ann.until_row("#lobby cleo: found a charger, and everything I missed. I love chocolate!");
    ann.until_line("lobby>");
    ann.screen(|screen| rows(screen, &tracker.address))
}

/// Draws each row up to the cursor's.
fn rows(screen: &Screen, tracker: &str) -> Vec<String> {
    let (last, cursor) = screen.cursor_position();
    let row = |number| {
        let columns = 0..if number == last { cursor } else { screen.size().1.get() };
        let cells: Vec<&Cell> = columns.filter_map(|column| screen.cell(number, column)).collect();
        let runs = cells.chunk_by(|a, b| style(a) == style(b)).map(|run| {
            let text = run.iter().map(|cell| if cell.has_contents() { cell.contents() } else { " " });
            let text = with_usual_ports(&text.collect::<String>(), tracker);
            let text = text.replace('&', "&amp;").replace('<', "&lt;");
            match style(run[0]) {
                Some(style) => format!("<tspan {style}>{text}</tspan>"),
                None => text,
            }
        });
        let line = runs.collect::<String>();
        let line = if number == last { line + "\u{2588}" } else { line.trim_end().to_owned() };
        format!("<tspan x=\"20\" dy=\"{LINE_HEIGHT}\">{line}</tspan>")
    };
    (0..=last).map(row).collect()
}

/// Returns the attributes of a cell's text, unless it is plain.
fn style(cell: &Cell) -> Option<String> {
    match cell.fgcolor() {
        Color::Idx(colour @ 0..16) => Some(format!("fill=\"{}\"", COLOURS[usize::from(colour)])),
        _ if cell.dim() => Some("fill=\"#8b949e\"".to_owned()),
        _ if cell.bold() => Some("font-weight=\"bold\"".to_owned()),
        _ => None,
    }
}

/// Replaces the ports of this run, which differ each time.
fn with_usual_ports(text: &str, tracker: &str) -> String {
    let text = text.replace(tracker, "127.0.0.1:7400");
    let Some((before, rest)) = text.split_once("at 127.0.0.1:") else { return text };
    format!("{before}at 127.0.0.1:7467{}", rest.trim_start_matches(|c: char| c.is_ascii_digit()))
}

/// Draws a window with these rows. It has a background of its own, so that it suits light and dark pages.
fn svg(rows: &[String]) -> String {
    let height = rows.len() * LINE_HEIGHT + 62;
    format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 {height}" width="720" height="{height}" role="img">
<title>Ann's terminal: three people talk, one crashes, returns, and has missed nothing</title>
<rect x="0.5" y="0.5" width="719" height="{inner}" rx="9" fill="#0d1117" stroke="#444c56"/>
<circle cx="22" cy="19" r="6" fill="#ff5f57"/>
<circle cx="42" cy="19" r="6" fill="#febc2e"/>
<circle cx="62" cy="19" r="6" fill="#28c840"/>
<text y="34" fill="#e6edf3" font-size="14" xml:space="preserve"
 font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', monospace">
{text}
</text>
</svg>
"##,
        inner = height - 1,
        text = rows.join("\n"),
    )
}
