export function omittedPages(): string[];
