// @ts-check
// Splits pages and queries into search terms. VitePress copies these functions' text to the browser, so each must
// use nothing outside itself.

/**
 * An identifier such as out_trade_no stays whole. Chinese has no spaces, so each pair of characters is a term.
 * English words lose their endings, so that "rotate" finds "rotating", and "expiry" finds "expires".
 * @param {string} text
 * @param {string} [field] set when a page is indexed, and absent for a query
 * @returns {string[]}
 */
export function tokenize(text, field) {
  const filler = /^(an?|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|the|to|what|when|which|why|with)$/;
  return (text.toLowerCase().match(/\p{Script=Han}+|[a-z0-9_]+/gu) ?? [])
    .flatMap((word) => {
      if (/^\w/.test(word)) return field && word.includes('_') ? [word, ...word.split('_')] : [word];
      return Array.from({ length: Math.max(1, word.length - 1) }, (_, at) => word.slice(at, at + 2));
    })
    .filter((term) => term && !filler.test(term))
    .map((term) => term.replace(/^([a-z]{3,}?)(ing|ie[ds]|ed|es|e|(?<![aeou])y|(?<!s)s)$/, '$1'));
}

/**
 * Only the word that is being typed matches as a prefix.
 * @param {string} _term
 * @param {number} at
 * @param {string[]} terms
 */
export function matchPrefix(_term, at, terms) {
  return at === terms.length - 1;
}

/**
 * Returns how many typing errors a term may have. Short words and identifiers must be exact.
 * @param {string} term
 */
export function allowTypos(term) {
  return /^[a-z]{7,}$/.test(term) ? 1 : 0;
}
