namespace Kv.Testing.Network;

/// <summary>A complete request to a <see cref="LoopbackHttpServer"/>.</summary>
internal sealed record HttpCall(string Method, Uri Url, IReadOnlyDictionary<string, string> Headers, byte[] Body);
