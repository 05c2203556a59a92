// @ts-check
// Selects the repository's Markdown files that make up the site, and copies them to where VitePress reads them.
import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

export const repository = process.env.PAYONCE_REPOSITORY ?? '';

/** @param {string} folder */
function listPages(folder, recursive = false) {
  const names = readdirSync(path.join(repository, folder), { encoding: 'utf8', recursive });
  return names.filter((name) => name.endsWith('.md')).map((name) => path.posix.join(folder, name));
}

/**
 * Returns the subfolders that contain the given file or folder.
 * @param {string} folder
 * @param {string} entry
 */
function listFolders(folder, entry) {
  return readdirSync(path.join(repository, folder))
    .map((name) => `${folder}/${name}`)
    .filter((name) => existsSync(path.join(repository, name, entry)));
}

/** The site's pages, as paths from the repository's root. */
export const pages = [
  ...['.', 'bench', 'clients', 'sql', ...listFolders('examples', 'README.md')].flatMap((folder) => listPages(folder)),
  ...listPages('docs', true),
  ...listFolders('clients', 'docs').flatMap((folder) => [...listPages(folder), ...listPages(`${folder}/docs`)]),
].sort();

/** @param {string} file */
export const readFile = (file) => readFileSync(path.join(repository, file), 'utf8');

/**
 * A README is its folder's first page, as on GitHub.
 * @param {string} page
 */
export const nameOnSite = (page) => page.replace(/(^|\/)README\.md$/, '$1index.md');

/** @param {string} name a result of nameOnSite */
export const nameInRepository = (name) => name.replace(/(^|\/)index\.md$/, '$1README.md');

/** @param {string} page */
export const formatAddress = (page) => '/' + nameOnSite(page).replace(/(^|\/)index\.md$/, '$1').replace(/\.md$/, '');

/** @param {string} page */
export const isChinese = (page) => page.endsWith('.zh-CN.md');

/**
 * Returns the same page in the other language, if there is one.
 * @param {string} page
 */
export function findTranslation(page) {
  const other = isChinese(page) ? page.replace('.zh-CN.md', '.md') : page.replace(/\.md$/, '.zh-CN.md');
  return pages.includes(other) ? other : undefined;
}

/** @param {string} folder */
export function copyPages(folder) {
  for (const page of pages) cpSync(path.join(repository, page), path.join(folder, nameOnSite(page)));
  cpSync(path.join(repository, 'docs/images'), path.join(folder, 'docs/images'), { recursive: true });
}
