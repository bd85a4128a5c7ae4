//! The playground of `decury lesson`: plays a list of actions on real endpoints, in all four orders.
//!
//! A page sends its whole run with each request, so an answer depends on nothing else. This only keeps snapshots, for speed.

mod action;
mod checker;
mod exercises;
mod lesson;
mod packets;
mod queues;
mod run;
mod scene;
#[cfg(test)]
mod tests;
mod trace;

use decury::order::Order;
use serde::{Deserialize, Serialize};

use action::{ACTIONS_MAX, Action, Refusal, TEXT_MAX};
use exercises::EXERCISES;
use lesson::STEPS;
use run::{Run, Waits};
use scene::Scene;

const ORDERS: [Order; 4] = [Order::Fifo, Order::Causal, Order::Total, Order::Safe];
/// The number of members in a step or an exercise.
const TASK_MEMBERS: usize = 3;
const SNAPSHOT_EVERY: usize = 20;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    task: Task,
    /// What the student has done, after the task's own start.
    actions: Vec<Action>,
    /// The answer to an exercise's question.
    guess: Option<u64>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Task {
    /// Free play, with so many members and this order.
    Playground(usize, String),
    Lesson(usize),
    Exercise(usize),
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case")]
enum Answer {
    Shown(Box<Shown>),
    Refused(String),
}

#[derive(Debug, Serialize)]
struct Shown {
    scene: Scene,
    #[serde(flatten)]
    words: Words,
    text_max: usize,
}

/// What a step or an exercise says.
#[derive(Debug, Default, Serialize)]
struct Words {
    title: &'static str,
    text: String,
    /// The number of steps, or of exercises.
    count: usize,
    release: Option<&'static str>,
    question: Option<&'static str>,
    /// Whether the exercise is solved, and why.
    verdict: Option<(bool, &'static str)>,
}

/// The run that was asked for last.
#[derive(Debug, Default)]
pub struct Playground {
    setup: Option<(Order, usize)>,
    actions: Vec<Action>,
    /// The runs in the four orders after so many actions, the shortest first.
    snapshots: Vec<(usize, Vec<Run>)>,
}

impl Playground {
    /// Answers a page's request. Both are JSON.
    pub fn answer(&mut self, request: &str) -> String {
        let request = serde_json::from_str(request).map_err(|_| Refusal::Malformed);
        let answer = match request.and_then(|request| self.show(request)) {
            Ok(shown) => Answer::Shown(Box::new(shown)),
            Err(refusal) => Answer::Refused(refusal.to_string()),
        };
        serde_json::to_string(&answer).unwrap_or_default()
    }

    fn show(&mut self, Request { task, actions, guess }: Request) -> Result<Shown, Refusal> {
        if actions.len() > ACTIONS_MAX {
            return Err(Refusal::TooManyActions);
        }
        let (order, members, start) = match task {
            Task::Playground(members, ref order) => {
                (order.parse().map_err(|_| Refusal::Malformed)?, members, Vec::new())
            }
            Task::Lesson(index) => {
                let step = STEPS.get(index).ok_or(Refusal::NoSuchTask)?;
                (step.order, TASK_MEMBERS, (step.start)())
            }
            Task::Exercise(index) => {
                let exercise = EXERCISES.get(index).ok_or(Refusal::NoSuchTask)?;
                (exercise.order, TASK_MEMBERS, (exercise.start)())
            }
        };
        let runs = self.play((order, members), [start.as_slice(), &actions].concat())?;
        let run = runs.iter().find(|run| run.order == order).ok_or(Refusal::Malformed)?;
        Ok(Shown {
            scene: Scene::of(run, runs),
            words: words(&task, &actions, run, guess),
            text_max: TEXT_MAX,
        })
    }

    /// Returns the runs after these actions. It continues the last snapshot that they share with the former ones.
    fn play(
        &mut self,
        setup @ (order, members): (Order, usize),
        actions: Vec<Action>,
    ) -> Result<&[Run], Refusal> {
        let shared =
            self.actions.iter().zip(&actions).take_while(|(former, action)| former == action).count();
        self.snapshots.retain(|(done, _)| self.setup == Some(setup) && *done <= shared);
        self.setup = Some(setup);
        self.actions = actions;
        if self.snapshots.is_empty() {
            let runs = ORDERS.iter().map(|&other| Run::new(other, members, Waits::beside(order, other)));
            self.snapshots.push((0, runs.collect::<Result<_, _>>()?));
        }
        let (done, mut runs) = self.snapshots[self.snapshots.len() - 1].clone();
        self.snapshots.retain(|(done, _)| done % SNAPSHOT_EVERY == 0);
        for (count, action) in (1..).zip(&self.actions).skip(done) {
            apply_to_all(&mut runs, order, action)?;
            if count % SNAPSHOT_EVERY == 0 {
                self.snapshots.push((count, runs.clone()));
            }
        }
        if !self.actions.len().is_multiple_of(SNAPSHOT_EVERY) {
            self.snapshots.push((self.actions.len(), runs));
        }
        Ok(&self.snapshots[self.snapshots.len() - 1].1)
    }
}

/// Plays an action in the order that the student has chosen, and as far as possible in the others.
fn apply_to_all(runs: &mut [Run], chosen: Order, action: &Action) -> Result<(), Refusal> {
    let at = runs.iter().position(|run| run.order == chosen).ok_or(Refusal::Malformed)?;
    let (before, rest) = runs.split_at_mut(at);
    let (chosen, after) = rest.split_first_mut().ok_or(Refusal::Malformed)?;
    chosen.apply(action)?;
    for other in before.iter_mut().chain(after) {
        // Another order may lack the packet, or have passed it on by itself.
        other.apply(action).ok();
        other.keep_up_with(chosen);
    }
    Ok(())
}

fn promise(order: Order) -> &'static str {
    match order {
        Order::Fifo => "In FIFO order, each author’s messages keep their sequence.",
        Order::Causal => "In causal order, a message waits for all that its author had delivered.",
        Order::Total => {
            "In total order, all deliver one sequence, by the ISIS algorithm. A member proposes one more than the larger of its \
             two counters."
        }
        Order::Safe => {
            "Safe order is total order in which all confirm a decision before anyone delivers by it."
        }
    }
}

fn words(task: &Task, actions: &[Action], run: &Run, guess: Option<u64>) -> Words {
    match *task {
        Task::Playground(..) => Words {
            title: "Playground",
            text: format!(
                "Write as any member. Nothing arrives until you deliver it, and no timer runs out until you let it. {}",
                promise(run.order)
            ),
            ..Words::default()
        },
        Task::Lesson(index) => {
            let (step, is_over) = (&STEPS[index], run.is_settled() && !run.is_cut());
            let is_changed = actions
                .iter()
                .any(|action| matches!(action, Action::Write(..) | Action::Crash(_) | Action::Cut(_)));
            let text = if actions.is_empty() {
                step.before.to_owned()
            } else if is_over && !is_changed {
                step.after.to_owned()
            } else {
                format!("At the start: {}", step.before)
            };
            Words {
                title: step.title,
                text,
                count: STEPS.len(),
                release: (!is_over).then_some(step.release),
                ..Words::default()
            }
        }
        Task::Exercise(index) => {
            let exercise = &EXERCISES[index];
            let verdict =
                (exercise.judge)(run, guess).map_or_else(|hint| (false, hint), |lesson| (true, lesson));
            Words {
                title: exercise.title,
                text: exercise.task.to_owned(),
                count: EXERCISES.len(),
                question: exercise.question,
                verdict: Some(verdict),
                ..Words::default()
            }
        }
    }
}
