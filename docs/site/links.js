// @ts-check
// Makes links that were written for GitHub work on the site, and finds broken ones.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { nameOnSite, pages, repository } from './pages.js';

export const source = 'https://github.com/payonce/payonce';
const files = `${source}/blob/main/`;

/**
 * Returns a link's target on the site. Files that are not pages, such as source code, are shown by GitHub.
 * @param {string} from the linking page, as a path from the repository's root
 * @param {string} href
 */
export function resolveLink(from, href) {
  // The packages' READMEs have absolute links, because registries show them too.
  const isAbsolute = href.startsWith(files);
  if (!isAbsolute && /^(#|[a-z]+:)/.test(href)) return href;
  const [file, fragment] = href.slice(isAbsolute ? files.length : 0).split('#');
  const target = path.posix.join(isAbsolute ? '.' : path.posix.dirname(from), decodeURI(file));
  if (!existsSync(path.join(repository, target))) throw new Error(`${from} links to ${href}, which does not exist`);
  const page = [target, path.posix.join(target, 'README.md')].find((name) => pages.includes(name));
  return (page ? `/${nameOnSite(page)}` : files + target) + (fragment ? `#${fragment}` : '');
}

/**
 * Throws if a built page links to a heading that does not exist. VitePress checks only that pages exist.
 * @param {string} folder
 * @param {string} base the site's path on its server
 */
export function checkFragments(folder, base) {
  const built = new Map(readdirSync(folder, { encoding: 'utf8', recursive: true })
    .filter((file) => file.endsWith('.html'))
    .map((file) => [base + file, readFileSync(path.join(folder, file), 'utf8')]));
  const broken = [];
  for (const [address, html] of built) {
    for (const [, file, fragment] of html.matchAll(/<a [^>]*href="([^":#]*)#([^"]+)"/g)) {
      const target = built.get((file || address).replace(/\/$/, '/index.html'));
      if (!target?.includes(` id="${decodeURIComponent(fragment)}"`)) broken.push(`${address}: ${file}#${fragment}`);
    }
  }
  if (broken.length) throw new Error(`links to missing headings:\n${broken.join('\n')}`);
}
