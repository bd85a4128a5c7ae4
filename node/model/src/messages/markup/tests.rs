//! The table of examples, and properties of all texts.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use regex::Regex;

use super::*;

/// Writes each part with styles as `<styles:text>`.
fn shown(text: &str) -> String {
    let show = |StyledPart { range, styles }| match styles.iter().map(Style::to_string).collect::<Vec<_>>() {
        names if names.is_empty() => text[range].to_owned(),
        names => format!("<{}:{}>", names.join(" "), &text[range]),
    };
    parts(text).into_iter().map(show).collect()
}

#[test]
fn the_examples_look_as_the_table_says() {
    let examples: Vec<Vec<String>> =
        serde_json::from_str(include_str!("../../../../../tests/markup.json")).unwrap();
    // An example without a second text stays as typed.
    let is_wrong = |example: &&Vec<String>| Some(&shown(&example[0])) != example.last();
    let wrong: Vec<_> =
        examples.iter().filter(is_wrong).map(|example| (example, shown(&example[0]))).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_terminal_shows_styles_and_ends_them() {
    assert_eq!(styled("so *very _good_*!"), "so *\x1b[1mvery \x1b[0m_\x1b[1;3mgood\x1b[0m_*!");
    assert_eq!(styled("rm -r *tmp*"), "rm -r *\x1b[1mtmp\x1b[0m*");
    assert_eq!(styled("[color=ff8000]x[/color]"), "[color=ff8000]\x1b[38;2;255;128;0mx\x1b[0m[/color]");
    assert_eq!(styled("[size=30]x[/size]"), "[size=30]x[/size]");
    assert_eq!(styled("```\na\n\n b\n```"), "```\n\x1b[7ma\x1b[0m\n\n\x1b[7m b\x1b[0m\n```");
    let many = "*".repeat(60_000);
    assert_eq!(styled(&many), many);
}

#[test]
fn a_long_text_has_markup_and_a_bounded_number_of_parts() {
    let code = "let a = *b* 2;\n".repeat(4_000);
    assert_eq!(shown(&format!("```\n{code}```")), format!("<block:{}>", code.trim_end()));
    for piece in ["*a* ", "`a ", "[b]a", "[b]a[/b]", "http://a ", "http://a/)", "``` a ", "(*a "] {
        assert!(parts(&piece.repeat(65_536 / piece.len())).len() <= 1_001, "{piece}");
    }
}

/// Returns texts in which delimiters, words and links meet in all ways.
fn tangles() -> impl Strategy<Value = String> {
    let marks = "*|*|**|_|_|`|``|```|```\n|\n```|[b]|[/b]|[i]|[/i]|[size=9]|[/size]|[color=00ff00]|[/color]";
    let others =
        " | | |\n|a|word|é|e\u{301}|שלום|日本|は|。|👋|(|)|[|]|/|.|,|'|\"|\\|#|https://a.org|http://";
    let pieces: Vec<&str> = marks.split('|').chain(others.split('|')).collect();
    prop::collection::vec(prop::sample::select(pieces), 0..24).prop_map(|pieces| pieces.concat())
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2_000,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn markup_drops_only_the_delimiters_of_spans(text in tangles()) {
        static PAIR: std::sync::LazyLock<Regex> = std::sync::LazyLock::new(|| {
            let marks = r"\*\|\*|\*\*\|\*\*|\*\*\*\|\*\*\*|_\|_|`+\n?\|\n?`+|`+\||\|\n?`+|\|";
            let tags = r"\[b\]\|\[/b\]|\[i\]\|\[/i\]|\[size=9\]\|\[/size\]|\[color=00ff00\]\|\[/color\]";
            Regex::new(&format!("^({marks}|{tags})$")).unwrap()
        });
        let mut uses = vec![0; text.len()];
        for span in spans::find(&text, Addresses::All) {
            let (opener, closer) = (span.whole.start..span.inner.start, span.inner.end..span.whole.end);
            let pair = format!("{}|{}", &text[opener.clone()], &text[closer.clone()]);
            prop_assert!(PAIR.is_match(&pair) && !span.inner.is_empty(), "{pair:?}");
            opener.chain(closer).for_each(|at| uses[at] += 1);
        }
        let parts = parts(&text);
        prop_assert!(parts.is_sorted_by_key(|part| part.range.start));
        parts.into_iter().flat_map(|part| part.range).for_each(|at| uses[at] += 1);
        prop_assert!(uses.iter().all(|&count| count == 1), "each byte is shown or a delimiter: {uses:?}");
    }

    #[test]
    fn marks_inside_of_words_and_paths_stay(text in "([a-zé/.]{1,4}[*_]{1,2}[a-z/.]{0,3} ?){1,8}") {
        prop_assert_eq!(shown(&text), text);
    }

    #[test]
    fn fenced_code_keeps_every_character(code in tangles()) {
        let code = format!("x {}", code.replace('`', "'"));
        prop_assert_eq!(shown(&format!("```\n{code}\n```")), format!("<block:{code}>"));
    }

    #[test]
    fn a_link_ends_before_what_encloses_it(
        path in r"(/[a-zü_]{0,4}(\([a-z]{1,3}\))?[a-z]){0,3}(\?a=[a-z])?(#[a-z])?",
        (open, close) in prop::sample::select(
            &[("", "."), ("(", ")."), ("<", ">"), ("\"", "\","), ("'", "'"), ("«", "»"), ("「", "」"), ("[", "]")][..]
        ),
    ) {
        let link = format!("https://example.org{path}");
        prop_assert_eq!(shown(&format!("see {open}{link}{close} ok")), format!("see {open}<link:{link}>{close} ok"));
    }

    #[test]
    fn any_text_keeps_its_letters(text in r"(\PC|[*_` \n]){0,40}") {
        let letters = |text: &str| text.chars().filter(|c| !"*_`\n".contains(*c)).collect::<String>();
        let kept: String = parts(&text).into_iter().map(|part| &text[part.range]).collect();
        prop_assert_eq!(letters(&kept), letters(&text));
    }
}

#[test]
fn what_looks_like_an_address_opens_what_it_says() {
    let urls = |text: &str| {
        let url = |part: StyledPart| {
            Some(format!("{}{}", part.styles.iter().find_map(|it| it.url_prefix())?, &text[part.range]))
        };
        parts(text).into_iter().filter_map(url).collect::<Vec<_>>().join(" ")
    };
    for (text, expected) in [
        ("see www.example.org.", "https://www.example.org"),
        ("(WWW.example.org/a_b?c=1)", "https://WWW.example.org/a_b?c=1"),
        ("请看www.example.org。", "https://www.example.org"),
        ("http://www.example.org/@ann", "http://www.example.org/@ann"),
        (
            "to ann.o'neil+camp@mail.example.org, or _bob_x@example.org_",
            "mailto:ann.o'neil+camp@mail.example.org mailto:bob_x@example.org",
        ),
        ("'ann@example.org'. <bob@bücher.de>: hi", "mailto:ann@example.org mailto:bob@bücher.de"),
        ("请写信给ann@example.org。", "mailto:ann@example.org"),
        ("www.bank.com@evil.com", "mailto:www.bank.com@evil.com"),
        ("awww.nice.one, www.ok, /var/www.old.d", ""),
        ("ann?bcc=eve@example.org, josé.m@example.org, @ann@example.org", ""),
        ("git@example.org:decury left-pad@1.3.0 ann@home `ann@example.org`", ""),
    ] {
        assert_eq!(urls(text), expected, "{text}");
    }
}
