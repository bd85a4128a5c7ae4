//! Answers requests while records cannot be saved. Screens show only such answers, so they must include those records.

use decury::identity::UserSecret;
use decury_model::messages::rows::SystemLine;
use decury_model::records::files::FileAnswer;
use decury_model::records::journal_record::{LookedUp, StoreTrouble};
use decury_model::session::row_query::Row;
use decury_model::{StoreReply, StoreTask};

use super::database::Database;
use super::trouble::trouble;

/// Takes the requests out of the waiting tasks, and returns their answers. Only the last one may be an export.
pub(super) fn answer(database: &mut Database, waiting: &mut Vec<(u64, StoreTask)>) -> Vec<StoreReply> {
    let export = waiting.pop_if(|(_, task)| matches!(task, StoreTask::Export(_)));
    let mut answers = Vec::new();
    // Other nodes are told only of messages that are saved.
    let is_for_others = |task: &StoreTask| {
        matches!(task, StoreTask::Holdings(_) | StoreTask::Serve(_) | StoreTask::Compare(_))
    };
    for request in waiting.extract_if(.., |(_, task)| is_for_others(task)) {
        answers.extend(saved_only(database, &request));
    }
    if waiting.iter().any(is_request) {
        answers.extend(
            database.preview(waiting).unwrap_or_else(|error| apart(database, waiting, trouble(&error))),
        );
        waiting.retain(|task| !is_request(task));
    }
    if export.is_some() {
        let why = "the latest messages cannot be saved, and would be missing; try again later";
        answers.push(StoreReply::Exported(Err(why.to_owned())));
    }
    answers
}

pub(super) fn is_request((_, task): &(u64, StoreTask)) -> bool {
    !matches!(task, StoreTask::Append(_))
}

fn saved_only(database: &mut Database, request: &(u64, StoreTask)) -> Option<StoreReply> {
    match database.preview(std::slice::from_ref(request)) {
        Ok(mut answers) => answers.pop(),
        Err(error) => request.1.failed(database.note_trouble(&error)),
    }
}

/// Asks both the file and a scratch database with the waiting records, if the file does not even take them on trial.
fn apart(database: &mut Database, waiting: &[(u64, StoreTask)], why: StoreTrouble) -> Vec<StoreReply> {
    let scratch = Database::in_memory(database.me, u64::MAX, &UserSecret::from_bytes(&[0; 32]));
    let mut unsaved = scratch.and_then(|(mut scratch, _)| scratch.preview(waiting)).into_iter().flatten();
    let requests = waiting.iter().filter(|task| is_request(task));
    requests
        .filter_map(|request| Some(combine(saved_only(database, request)?, unsaved.next(), why)))
        .collect()
}

/// Prefers what the waiting records have. A history or a search has no way to say that its beginning is missing.
fn combine(saved: StoreReply, unsaved: Option<StoreReply>, why: StoreTrouble) -> StoreReply {
    match (saved, unsaved) {
        (StoreReply::Rows(saved), Some(StoreReply::Rows(Ok(unsaved)))) => {
            let mut answer = saved.unwrap_or_default();
            answer.unread.extend(unsaved.unread.into_iter().filter(|(_, unread)| !unread.is_empty()));
            for (position, mut window) in unsaved.windows {
                if window.latest.is_none() && answer.windows.contains_key(&position) {
                    continue;
                }
                if window.has_start {
                    let line = SystemLine::Notice(format!("cannot show earlier messages: {why}"));
                    window.rows.insert(0, Row::Line { number: 0, at: None, line });
                }
                answer.windows.insert(position, window);
            }
            StoreReply::Rows(Ok(answer))
        }
        (_, Some(found @ StoreReply::LookedUp(Ok(LookedUp::Found(..))))) => found,
        (_, Some(StoreReply::Quote(chat, quote))) if quote.said.is_some() => StoreReply::Quote(chat, quote),
        (_, Some(StoreReply::Files(query, Ok(FileAnswer::Content(content)))))
            if !content.offers.is_empty() =>
        {
            StoreReply::Files(query, Ok(FileAnswer::Content(content)))
        }
        (saved, _) => saved,
    }
}

#[cfg(test)]
mod tests {
    use decury_model::Chat;
    use decury_model::messages::rows::{MessageRange, Position};
    use decury_model::session::row_query::RowQuery;

    use super::super::tests::{PLENTY, StoreDir, delivered, history, id, name, texts, write};
    use super::*;

    #[cfg(unix)]
    #[test]
    fn nothing_counts_as_saved_while_the_file_is_gone() {
        let scratch = StoreDir::new();
        let mut database = scratch.open(PLENTY);
        let tasks = [(1, StoreTask::Append(delivered("a", id(1, 0, 1), "hello")))];
        let aside = scratch.file().with_extension("aside");
        std::fs::rename(scratch.file(), &aside).unwrap();
        assert_eq!(trouble(&database.commit(&tasks).unwrap_err()), StoreTrouble::Gone);
        std::fs::rename(&aside, scratch.file()).unwrap();
        assert_eq!(database.commit(&tasks).unwrap(), [StoreReply::Stored(1)]);
    }

    #[test]
    fn screens_see_waiting_messages_and_authors_are_not_told_of_them() {
        let chat = Chat::Group(name("a"));
        let position = Position { chat, around: None, reach: 9 };
        let query =
            RowQuery { positions: vec![position], counted: None, me: Default::default(), hidden: Vec::new() };
        // The long text needs new pages, so the file refuses it even on trial.
        for (size, shown) in [(1, &[1, 2][..]), (60_000, &[2])] {
            let scratch = StoreDir::new();
            let mut database = scratch.open(PLENTY);
            write(&mut database, [delivered("a", id(1, 0, 1), "saved")]);
            database.set_full(true);
            let record = (1, StoreTask::Append(delivered("a", id(1, 0, 2), &"x".repeat(size))));
            let mut waiting = vec![
                record.clone(),
                (2, StoreTask::Holdings(name("a"))),
                (3, StoreTask::Rows(query.clone().into())),
            ];
            let answers = answer(&mut database, &mut waiting);
            let [StoreReply::Holdings(_, held), StoreReply::Rows(Ok(rows))] = &answers[..] else { panic!() };
            assert_eq!(held[&name("bob")], [MessageRange::of(id(1, 0, 1))]);
            assert_eq!(Vec::from_iter(rows.windows[&position].ids().map(|id| id.count)), shown);
            assert_eq!(rows.windows[&position].rows.len(), 2, "a line says what is missing");
            assert_eq!(waiting, [record]);
            assert_eq!(texts(&history(&mut database, chat, 9)), ["saved"]);
        }
    }
}
