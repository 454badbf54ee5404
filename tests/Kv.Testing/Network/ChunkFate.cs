namespace Kv.Testing.Network;

/// <summary>The decision of a link's filter about the bytes of one read.</summary>
internal enum ChunkFate
{
    /// <summary>The bytes are forwarded.</summary>
    Pass,

    /// <summary>The bytes are lost, and the connection stays open.</summary>
    Drop,

    /// <summary>The bytes are lost, and the connection is reset.</summary>
    Reset,
}
