export const COMMANDS: Readonly<Record<string, Readonly<Record<string, string>>>>;
