export const sites = () => ({ title: "" });
