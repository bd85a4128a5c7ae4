//! Lets `sentence!` capture variables as `format!` does, which a declarative macro cannot.

use std::collections::BTreeSet;

use proc_macro::{Delimiter, Group, Ident, Literal, Punct, Spacing, TokenStream, TokenTree};

/// Turns `"{user} joins {group:#}"` into `[("group", &group), ("user", &user)]`.
#[proc_macro]
pub fn captures(input: TokenStream) -> TokenStream {
    let Some(TokenTree::Literal(words)) = input.into_iter().next() else {
        panic!("a sentence begins with a string literal");
    };
    let text = words.to_string();
    let names = BTreeSet::from_iter(text.split('{').skip(1).filter_map(|rest| rest.split([':', '}']).next()));
    let sign = |sign| TokenTree::from(Punct::new(sign, Spacing::Alone));
    let mut pairs = TokenStream::new();
    for name in names {
        // With the literal's span, the name means the variable of whoever has written the literal.
        let variable = Ident::new(name, words.span());
        let pair = [Literal::string(name).into(), sign(','), sign('&'), variable.into()];
        pairs.extend([Group::new(Delimiter::Parenthesis, TokenStream::from_iter(pair)).into(), sign(',')]);
    }
    TokenTree::from(Group::new(Delimiter::Bracket, pairs)).into()
}
