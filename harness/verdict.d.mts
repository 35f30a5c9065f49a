export function isFigure(row: { readonly what: string; readonly goal: string }): boolean;
