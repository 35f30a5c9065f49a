type Counts = Readonly<Record<string, number>>;
type Costs = Readonly<Record<string, { readonly counts: Counts; readonly functions: Counts }>>;

export function regressionsOf(saved: Costs, costs: Costs): string[];
