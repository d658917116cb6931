export const nodes = () => ({ title: "" });
