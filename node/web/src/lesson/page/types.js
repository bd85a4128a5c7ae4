// The data that the page and the program exchange (`playground/src/scene.rs`). Members and messages are named by their indices.

/**
 * @typedef {'message' | 'proposal' | 'decision' | 'acknowledgement' | 'confirmation'} PacketKind
 * @typedef {[from: number, to: number, kind: PacketKind, message: number | null]} PacketName
 * @typedef {{ deliver: PacketName } | { drop: PacketName } | { duplicate: PacketName }} PacketAction
 * @typedef {{ write: [member: number, text: string] } | { crash: number } | { cut: number }} MemberAction
 * @typedef {PacketAction | MemberAction | 'acknowledge' | 'time_out' | 'heal' | 'finish'} Action
 * @typedef {{ playground: [members: number, order: string] } | { lesson: number } | { exercise: number }} Task
 * @typedef {{ task: Task, actions: Action[] }} Run
 */

/**
 * @typedef {object} Waiting A message in a hold-back queue.
 * @property {number} message
 * @property {string | null} clock
 * @property {string | null} proposed
 * @property {string | null} agreed
 * @property {string[]} proposals
 * @property {string} reason
 */

/**
 * @typedef {object} Member
 * @property {string} name
 * @property {boolean} is_running
 * @property {boolean} is_cut_off
 * @property {number[]} view
 * @property {string | null} clock
 * @property {[proposed: number, agreed: number] | null} counters
 * @property {Waiting[]} queue
 */

/**
 * @typedef {{ from: number, text: string, clock: string | null, agreed: string | null }} Message
 * @typedef {{ key: number, name: PacketName, text: string }} Flying
 * @typedef {{ name: PacketName, sent_at: number, arrived_at: number | null, lost_at: number | null }} Arrow
 * @typedef {{ kind: 'wrote', message: number } | { kind: 'delivered', message: number, caught_up: boolean }} OwnEvent
 * @typedef {{ kind: 'arrived', message: number, packet: PacketKind, priority: string | null }} Arrival
 * @typedef {{ kind: 'view', members: number[] } | { kind: 'crashed' }} GroupEvent
 * @typedef {{ member: number, tick: number } & (OwnEvent | Arrival | GroupEvent)} Mark
 * @typedef {{ property: 'fifo' | 'causal' | 'total', messages: number[], members: number[], text: string }} Violation
 * @typedef {{ order: string, sequences: number[][], violations: Violation[], notes: string[] }} Outcome
 */

/**
 * @typedef {object} Scene
 * @property {string} order
 * @property {Member[]} members
 * @property {Message[]} messages
 * @property {Flying[]} in_flight
 * @property {Arrow[]} arrows
 * @property {Mark[]} marks
 * @property {number} ticks The number of columns in the diagram.
 * @property {boolean} is_settled
 * @property {boolean} is_cut
 * @property {Outcome[]} outcomes The same run in each order.
 * @property {string} shiviz
 */

/**
 * @typedef {object} Shown
 * @property {Scene} scene
 * @property {string} title
 * @property {string} text
 * @property {number} count The number of steps, or of exercises.
 * @property {string | null} release The label of the button that ends a step.
 * @property {string | null} question
 * @property {[isSolved: boolean, why: string] | null} verdict
 * @property {number} text_max
 */

/** @typedef {{ shown: Shown } | { refused: string }} Answer */

export {};
