// @ts-check
// VitePress's default theme, with diagrams and a second language.
import { onContentUpdated, withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme-without-fonts';
import './style.css';

/** @type {Promise<any> | undefined} */
let mermaid;

/**
 * The configuration before any page has changed it. The build renders all pages in one process.
 * @type {import('vitepress').SiteData | undefined}
 */
let configured;

async function drawDiagrams() {
  if (!document.querySelector('.mermaid')) return;
  mermaid ??= new Promise((resolve) => {
    const onload = () => resolve(Reflect.get(window, 'mermaid'));
    document.head.append(Object.assign(document.createElement('script'), { src: withBase('/mermaid.js'), onload }));
  });
  (await mermaid).run();
}

/** @type {import('vitepress').Theme} */
export default {
  extends: DefaultTheme,
  setup: () => onContentUpdated(drawDiagrams),
  // VitePress's own locales would split the search by language, and most pages exist only in English. So both
  // languages share one locale, and an untranslated page keeps the navigation of the page before it.
  enhanceApp({ router, siteData }) {
    const site = configured ??= siteData.value;
    const { chinese, search } = site.themeConfig;
    const chineseSearch = { ...search, options: { ...search.options, translations: chinese.searchTranslations } };
    let readsChinese = false;
    router.onAfterRouteChange = () => {
      const { isChinese, translation } = router.route.data.frontmatter;
      if (isChinese || translation) readsChinese = isChinese;
      const theme = { ...site.themeConfig, ...(readsChinese && { ...chinese, search: chineseSearch }) };
      const other = readsChinese
        ? { text: 'English', link: translation ?? '/' }
        : { text: '中文', link: translation ?? '/README.zh-CN' };
      const lang = isChinese ? 'zh-CN' : 'en';
      siteData.value = { ...site, lang, themeConfig: { ...theme, nav: [...theme.nav, other] } };
    };
  },
};
