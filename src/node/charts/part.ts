/** The base of the classes of a node. `TParts` names the other parts that a class uses. */
export abstract class Part<TParts> {
  protected readonly parts: TParts;

  constructor(parts: TParts) {
    this.parts = parts;
  }
}
