export function deoptFlags(file: string): string[];
export function deoptsIn(trace: string): { function: string; deopts: number; reason: string }[];
