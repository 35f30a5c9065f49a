/** Between two transitions, an entity keeps only its latest notes, since it may halt forever. */
export const MAX_NOTES = 20;
