// The same schedule in all four orders, with the checker's verdicts.

import { badge, byId, element, update } from './dom.js';

/** @import { Outcome, Scene } from './types.js' */

const PROPERTIES = { fifo: 'FIFO order', causal: 'Causal order', total: 'Total order' };

/**
 * Whether a delivery is one of those that violate an order.
 * @param {Outcome} outcome
 * @param {number} member
 * @param {number} message
 */
export const isMarked = ({ violations }, member, message) => violations.some((it) => it.members.includes(member) && it.messages.includes(message));

/**
 * @param {Scene} scene
 * @param {Outcome} outcome
 */
function card(scene, outcome) {
  const sequences = outcome.sequences.map((sequence, member) => {
    const badges = sequence.map((message) => badge(scene, message, isMarked(outcome, member, message) ? 'marked' : ''));
    return element('p', 'sequence', element('b', `member-${member}`, scene.members[member].name), ...badges);
  });
  const verdicts = Object.entries(PROPERTIES).map(([property, name]) => {
    const violation = outcome.violations.find((it) => it.property === property);
    return violation ? element('li', 'violated', element('b', '', `${name} is violated: `), violation.text) : element('li', '', `${name} holds.`);
  });
  const notes = outcome.notes.map((note) => element('li', 'note', note));
  const isChosen = outcome.order === scene.order;
  const title = element('h3', '', outcome.order, element('small', '', isChosen ? ' your run' : ''));
  return element('div', `outcome ${outcome.order} ${isChosen ? 'chosen' : ''}`, title, ...sequences, element('ul', '', ...verdicts, ...notes));
}

/** @param {Scene} scene */
export function showOutcomes(scene) {
  update(byId('outcomes'), scene.outcomes.map((outcome) => card(scene, outcome)));
}
