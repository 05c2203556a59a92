// @ts-check
// The configuration of VitePress. scripts/site.sh copies this folder into an empty one, as .vitepress.
import { cpSync } from 'node:fs';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import { checkFragments, resolveLink, source } from './links.js';
import { readSidebar } from './navigation.js';
import { copyPages, findTranslation, formatAddress, isChinese, nameInRepository } from './pages.js';
import { allowTypos, matchPrefix, tokenize } from './search.js';

const base = (process.env.PAYONCE_SITE_BASE ?? '').replace(/\/?$/, '/');

// These pages describe earlier behavior, which would hide today's in the search.
const history = ['CHANGELOG.md'];

copyPages('pages');
cpSync('node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js', 'pages/public/mermaid.js');

/**
 * Renders the pages as GitHub does.
 * @param {import('vitepress').MarkdownRenderer} markdown
 */
function followGitHub(markdown) {
  markdown.core.ruler.push('resolve-links', ({ tokens, env }) => {
    for (const link of tokens.flatMap((token) => token.children ?? []).filter(({ type }) => type === 'link_open')) {
      link.attrSet('href', resolveLink(nameInRepository(env.relativePath), link.attrGet('href') ?? ''));
    }
  });
  const { rules } = markdown.renderer;
  const { fence, text, code_inline: code } = rules;
  rules.fence = (tokens, at, ...rest) => (tokens[at].info === 'mermaid'
    ? `<pre class="mermaid" v-pre>${markdown.utils.escapeHtml(tokens[at].content)}</pre>`
    : fence?.(tokens, at, ...rest) ?? '');
  // Vue would evaluate text in double braces.
  rules.text = (...all) => text?.(...all).replaceAll('{{', '&#123;&#123;') ?? '';
  rules.code_inline = (...all) => code?.(...all).replaceAll('{{', '&#123;&#123;') ?? '';
}

const english = {
  sidebar: readSidebar('docs/README.md', 'More pages'),
  nav: [
    { text: 'Manual', link: '/docs/' },
    { text: 'API', link: '/docs/reference/api' },
    { text: 'Go live', link: '/docs/going-live' },
    { text: 'GitHub', link: source },
  ],
};

const chinese = {
  sidebar: readSidebar('docs/README.zh-CN.md', '更多页面'),
  nav: [
    { text: '手册', link: '/docs/README.zh-CN' },
    { text: 'API', link: '/docs/reference/api' },
    { text: '上线', link: '/docs/going-live.zh-CN' },
    { text: 'GitHub', link: source },
  ],
  logoLink: `${base}README.zh-CN.html`,
  outline: { level: [2, 3], label: '本页目录' },
  docFooter: { prev: '上一页', next: '下一页' },
  sidebarMenuLabel: '菜单',
  returnToTopLabel: '回到顶部',
  darkModeSwitchLabel: '外观',
  searchTranslations: {
    button: { buttonText: '搜索', buttonAriaLabel: '搜索' },
    modal: { noResultsText: '没有找到', footer: { selectText: '打开', navigateText: '切换', closeText: '关闭' } },
  },
};

export default defineConfig({
  title: 'payonce',
  description: 'Payments that happen exactly once, guarded inside your own PostgreSQL.',
  lang: 'en',
  base,
  srcDir: 'pages',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  metaChunk: true,
  vite: { build: { chunkSizeWarningLimit: 4000 } }, // the search index is one chunk
  buildConcurrency: 1, // the theme sets the language of the whole site for each page
  markdown: {
    anchor: { slugify: slug },
    attrs: { disable: true },
    languageAlias: { conf: 'ini' },
    config: followGitHub,
  },
  transformPageData({ relativePath, frontmatter }) {
    const page = nameInRepository(relativePath);
    const translation = findTranslation(page);
    frontmatter.isChinese = isChinese(page);
    if (/^docs\/reference\/(cli|guard)\.md$/.test(page)) frontmatter.pageClass = 'help-texts';
    frontmatter.translation = translation && formatAddress(translation);
  },
  transformHtml: (html, _file, { pageData }) =>
    (pageData.frontmatter.isChinese ? html.replace('<html lang="en"', '<html lang="zh-CN"') : html),
  buildEnd: ({ outDir }) => checkFragments(outDir, base),
  themeConfig: {
    ...english,
    ...{ chinese },
    outline: { level: [2, 3] },
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        _render: (text, env, markdown) => (history.includes(env.relativePath) ? '' : markdown.render(text, env)),
        miniSearch: { options: { tokenize }, searchOptions: { prefix: matchPrefix, fuzzy: allowTypos } },
      },
    },
  },
});
