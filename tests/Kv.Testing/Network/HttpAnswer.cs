namespace Kv.Testing.Network;

/// <summary>A response of a <see cref="LoopbackHttpServer"/>.</summary>
/// <param name="Headers">Lines such as <c>ETag: "x"</c>, without the length.</param>
internal sealed record HttpAnswer(int Status, byte[] Body, params string[] Headers);
