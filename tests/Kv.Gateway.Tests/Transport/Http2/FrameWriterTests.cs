using Kv.Gateway.Http2;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

/// <summary>The client's settings that change what is written.</summary>
public sealed class FrameWriterTests
{
    private static readonly byte[] _block = new HpackWriter().Status(200).ContentType("application/grpc").ToArray();
    private readonly FrameWriter _frames = new();

    /// <summary>RFC 7541, section 4.2: nghttp2, and with it Node and Envoy, ends the connection otherwise.</summary>
    [Theory]
    [InlineData(4096u, false)]
    [InlineData(65_536u, false)]
    [InlineData(4095u, true)]
    [InlineData(0u, true)]
    public void The_first_header_block_after_a_smaller_table_begins_with_its_size(uint tableBytes, bool isTold)
    {
        _frames.Adopt(tableBytes, maxListBytes: null);
        Assert.Equal(isTold ? [0x20, .. _block] : _block, Block());
        Assert.Equal(_block, Block());
        _frames.Adopt(4096, maxListBytes: null);
        _frames.Adopt(tableBytes, maxListBytes: null);
        Assert.Equal(_block, Block());                         // a table of no size cannot shrink
    }

    /// <summary>RFC 9113, section 6.5.2. <c>:status: 200</c> counts 42 bytes, the content type 60.</summary>
    [Theory]
    [InlineData(102u, true)]
    [InlineData(101u, false)]
    [InlineData(0u, false)]
    [InlineData(uint.MaxValue, true)]
    public void A_header_list_beyond_the_clients_limit_is_not_written(uint maxListBytes, bool mayWrite)
    {
        _frames.Adopt(tableBytes: null, maxListBytes);
        Assert.Equal(mayWrite, _frames.MayWrite(_block));
    }

    private byte[] Block()
    {
        _frames.WriteBlock(1, _block, FrameFlags.EndStream);
        var written = _frames.Ready[FrameHead.Bytes..].ToArray();
        _frames.Clear();
        return written;
    }
}
