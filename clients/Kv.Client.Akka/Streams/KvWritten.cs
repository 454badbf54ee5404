namespace Kv.Client.Akka;

/// <summary>An element whose operations a <see cref="KvFlow"/> has applied.</summary>
/// <param name="Element">The element, unchanged.</param>
/// <param name="Revision">The revision of its transaction; 0 if the flow has had nothing to write yet.</param>
/// <example><code>
/// await Source.From(Enumerable.Range(1, 1000))
///     .Via(KvFlow.Write&lt;int&gt;(kv, number => [KvOperation.Put($"squares/{number}", $"{number * number}")]))
///     .RunForeach(written => Console.WriteLine($"{written.Element} is stored at revision {written.Revision}"), system);
/// </code></example>
public readonly record struct KvWritten<T>(T Element, long Revision);
