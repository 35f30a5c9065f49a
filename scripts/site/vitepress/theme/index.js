// The default theme, and a component that draws a Mermaid diagram.
import { useData, withBase } from 'vitepress';
import DefaultTheme from 'vitepress/theme-without-fonts';
import { h, onMounted, ref, watch } from 'vue';
import './style.css';
import './home.css';

let loading;
let count = 0;

/** Mermaid is large, so only a page with a diagram loads it. */
function loadMermaid() {
  loading ??= new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = withBase('/mermaid.min.js');
    script.onload = () => resolve(globalThis.mermaid);
    script.onerror = () => reject(new Error(`${script.src} cannot be loaded`));
    document.head.append(script);
  });
  return loading;
}

const Diagram = {
  props: ['code'],
  setup(props) {
    const { isDark } = useData();
    const svg = ref('');
    const source = decodeURIComponent(props.code);
    const draw = async () => {
      const mermaid = await loadMermaid();
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? 'dark' : 'neutral' });
      svg.value = (await mermaid.render(`diagram-${count++}`, source)).svg;
    };
    onMounted(() => watch(isDark, draw, { immediate: true }));
    // The source stays in view if the diagram cannot be drawn.
    return () =>
      svg.value
        ? h('div', { class: 'diagram', innerHTML: svg.value })
        : h('pre', { class: 'diagram' }, source);
  },
};

// biome-ignore lint/style/noDefaultExport: VitePress reads the default export.
export default {
  extends: DefaultTheme,
  enhanceApp: ({ app }) => app.component('Diagram', Diagram),
};
