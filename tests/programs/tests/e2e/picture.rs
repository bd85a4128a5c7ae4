//! The README's picture: the real program at a real terminal, drawn as SVG. `scripts/draw-terminal` writes it.

use vt100::{Cell, Color, Screen};

use crate::harness::TestWorld;
use crate::pseudo_terminal::PseudoTerminal;

const PICTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/terminal.svg");
const COLUMNS: u16 = 96;

/// The terminal's sixteen colours, chosen for a dark window.
const COLOURS: [&str; 16] = [
    "#484f58", "#ff7b72", "#56d364", "#e3b341", "#79c0ff", "#d2a8ff", "#56d4dd", "#e6edf3", "#6e7681",
    "#ffa198", "#aff5b4", "#f2cc60", "#a5d6ff", "#ffb3d9", "#b3f0ff", "#ffffff",
];
const DIM: &str = "#8b949e";
const BACKGROUND: &str = "#0d1117";
/// The size of a cell, and the room to the left of and above the first one.
const CELL: (usize, usize) = (9, 20);
const ORIGIN: (usize, usize) = (12, 38);

/// Cells in one style: their column, row, width and attributes.
struct Run {
    place: (usize, usize),
    columns: usize,
    cell: Cell,
    text: String,
}

/// Plays the conversation of the README's picture, and checks that the program still shows its words.
///
/// Dim notices do not count, because a busy machine may cause further ones, which push the first ones out.
#[test]
fn the_picture_in_the_readme_shows_a_real_session() {
    let runs = conversation();
    if std::env::var_os("UPDATE_PICTURE").is_some() {
        std::fs::write(PICTURE, svg(&runs)).unwrap();
    }
    let drawn = svg(&runs);
    let picture = std::fs::read_to_string(PICTURE).unwrap();
    let texts = picture
        .lines()
        .filter(|line| !line.contains(DIM))
        .filter_map(|line| Some(line.strip_suffix("</text>")?.split_once('>')?.1));
    // Times and ports differ each time.
    for word in
        texts.flat_map(str::split_whitespace).filter(|word| !word.contains(|c: char| c.is_ascii_digit()))
    {
        assert!(
            drawn.contains(word),
            "no longer true: {word}\nDraw the picture again: scripts/draw-terminal"
        );
    }
}

/// Lets three people talk while one of them crashes and returns. Returns ann's screen.
fn conversation() -> Vec<Run> {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments = ["--tracker", &tracker.address, "--join", "ship"];
    let mut ann = PseudoTerminal::shell(&world, "ann", &[("DECURY_TRACKER", &tracker.address)]);
    ann.resize(COLUMNS);
    ann.press("decury --name ann --join galley --join ship\r");
    ann.shows("#ship · open to all");
    let mut bob = world.node("bob", &[&["--join", "galley"], &arguments[..]].concat());
    ann.shows("bob joined");
    let mut cleo = world.node("cleo", &arguments);
    ann.shows("cleo joined");

    ann.press("the ship has lost its internet. can anyone read this?\r");
    bob.hears("ship", "ann", "the ship has lost its internet. can anyone read this?");
    bob.types("yes! we are our own internet now");
    cleo.hears("ship", "bob", "yes! we are our own internet now");
    cleo.types("loud and clear. my battery is at 1 %");
    ann.shows("loud and clear");
    cleo.kill();
    ann.shows("○ cleo");

    ann.press("quick, who bakes her birthday cake?\r");
    bob.hears("ship", "ann", "quick, who bakes her birthday cake?");
    for line in
        ["!re ann me! *chocolate*. not a word to her", "!p ann I have never baked a cake", "!p #galley eggs?"]
    {
        bob.types(line);
    }
    ann.shows("not a word to her");
    let mut cleo = world.node("cleo", &arguments);
    cleo.hears("ship", "bob", "me! *chocolate*. not a word to her");
    cleo.types("found a charger, and all that I missed. I love chocolate!");
    bob.hears("ship", "cleo", "found a charger, and all that I missed. I love chocolate!");
    bob.types("!react cleo 😮");
    ann.press("happy birthday, cleo");
    for words in ["😮", "@1", "#galley       1", "cake?         ✓✓", "happy birthday, cleo"] {
        ann.shows(words);
    }
    ann.press("\x1b");
    ann.hides("F4 shows");
    ann.screen(runs)
}

fn runs(screen: &Screen) -> Vec<Run> {
    let style = |cell: &Cell| (cell.fgcolor(), cell.bold(), cell.dim(), cell.inverse());
    let mut runs: Vec<Run> = Vec::new();
    for (y, x) in (0..screen.size().0.get()).flat_map(|y| (0..COLUMNS).map(move |x| (y, x))) {
        let Some(cell) = screen.cell(y, x).filter(|cell| !cell.is_wide_continuation()) else { continue };
        let text = match cell.contents() {
            _ if screen.cursor_position() == (y, x) => "█",
            // SVG would drop other spaces.
            "" | " " => "\u{a0}",
            text => text,
        };
        // The width of an emoji depends on the reader's fonts.
        match runs
            .last_mut()
            .filter(|run| x > 0 && style(&run.cell) == style(cell) && !run.cell.is_wide() && !cell.is_wide())
        {
            Some(run) => (run.text, run.columns) = (format!("{}{text}", run.text), run.columns + 1),
            None => {
                let (place, columns) = ((x.into(), y.into()), 1 + usize::from(cell.is_wide()));
                runs.push(Run { place, columns, cell: cell.clone(), text: text.to_owned() });
            }
        }
    }
    runs
}

fn element(Run { place, columns, cell, text }: &Run) -> String {
    let (x, y, width) = (ORIGIN.0 + place.0 * CELL.0, ORIGIN.1 + place.1 * CELL.1, columns * CELL.0);
    let colour = match cell.fgcolor() {
        Color::Idx(colour @ 0..16) => COLOURS[usize::from(colour)],
        _ if cell.dim() => DIM,
        _ => COLOURS[7],
    };
    let (ground, colour) = match cell.inverse() {
        true => (
            format!(
                "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{}\" fill=\"{colour}\"/>\n",
                CELL.1
            ),
            BACKGROUND,
        ),
        false => (String::new(), colour),
    };
    if text.trim().is_empty() {
        return ground;
    }
    let (text, weight) = (
        text.replace('&', "&amp;").replace('<', "&lt;"),
        if cell.bold() { " font-weight=\"bold\"" } else { "" },
    );
    format!(
        "{ground}<text x=\"{x}\" y=\"{}\" textLength=\"{width}\" fill=\"{colour}\"{weight}>{text}</text>\n",
        y + 15
    )
}

/// Draws a window. It has a background of its own, so that it suits light and dark pages.
fn svg(runs: &[Run]) -> String {
    let rows = runs.last().map_or(0, |run| run.place.1 + 1);
    let (width, height) = (usize::from(COLUMNS) * CELL.0 + 2 * ORIGIN.0, rows * CELL.1 + ORIGIN.1 + ORIGIN.0);
    format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}" height="{height}" role="img"
 font-size="15" font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', monospace">
<title>Ann's terminal: three people talk, one crashes, returns, and has missed nothing</title>
<rect width="{width}" height="{height}" rx="9" fill="{BACKGROUND}" stroke="#444c56"/>
<circle cx="22" cy="19" r="6" fill="#ff5f57"/>
<circle cx="42" cy="19" r="6" fill="#febc2e"/>
<circle cx="62" cy="19" r="6" fill="#28c840"/>
{}</svg>
"##,
        runs.iter().map(element).collect::<String>()
    )
}
