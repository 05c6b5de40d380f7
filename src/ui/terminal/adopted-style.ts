/**
 * Stands in for the `<style>` elements of xterm.js, which the content security policy forbids. The
 * build makes xterm.js create this element instead. It applies its text as a constructed style
 * sheet, which only a script can do.
 */
class AdoptedStyleElement extends HTMLElement {
  readonly #sheet = new CSSStyleSheet();

  override get textContent(): string {
    return Array.from(this.#sheet.cssRules, ({ cssText }) => cssText).join("\n");
  }

  override set textContent(text: string) {
    this.#sheet.replaceSync(text);
  }

  connectedCallback(): void {
    document.adoptedStyleSheets.push(this.#sheet);
  }

  disconnectedCallback(): void {
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter(
      (each) => each !== this.#sheet,
    );
  }
}

customElements.define("adopted-style", AdoptedStyleElement);
