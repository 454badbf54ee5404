namespace Kv.Testing.Scheduling;

/// <summary>Marks a test class that keeps a processor busy, is long or has tight deadlines. It takes two <see cref="TestSlot"/>s, and starts first.</summary>
[AttributeUsage(AttributeTargets.Class)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HeavyAttribute : Attribute;
