using System.Buffers.Binary;

namespace Kv.Gateway.Http2;

/// <summary>The client settings that this server honours (RFC 9113, section 6.5.2); null for those that a frame omits.</summary>
/// <remarks>SETTINGS_MAX_FRAME_SIZE and SETTINGS_ENABLE_PUSH are only validated: this server never exceeds the minimum frame size and never pushes.</remarks>
/// <param name="HeaderTableSize">Limit of the client's HPACK table for this server's headers.</param>
/// <param name="InitialWindowSize">Window of each stream.</param>
/// <param name="MaxHeaderListSize">Largest header list that the client accepts.</param>
internal readonly record struct ClientSettings(uint? HeaderTableSize, int? InitialWindowSize, uint? MaxHeaderListSize)
{
    private const int SettingBytes = 6, LargestFrameSize = (1 << 24) - 1;

    /// <summary>Parses a frame's payload. If a setting is repeated, the last value wins.</summary>
    /// <exception cref="Http2ConnectionException">A value is not allowed.</exception>
    public static ClientSettings Read(ReadOnlySpan<byte> payload)
    {
        Http2ConnectionException.ThrowUnless(payload.Length % SettingBytes == 0, Http2Error.FrameSize);
        var settings = default(ClientSettings);
        for (; payload.Length > 0; payload = payload[SettingBytes..])
        {
            var value = BinaryPrimitives.ReadUInt32BigEndian(payload[2..]);
            switch ((Http2Setting)BinaryPrimitives.ReadUInt16BigEndian(payload))
            {
                case Http2Setting.HeaderTableSize:             // the smallest value wins: the table must shrink to it before it may grow
                    settings = settings with { HeaderTableSize = Math.Min(value, settings.HeaderTableSize ?? uint.MaxValue) };
                    break;
                case Http2Setting.EnablePush:
                    Http2ConnectionException.ThrowUnless(value <= 1, Http2Error.Protocol);
                    break;
                case Http2Setting.InitialWindowSize:
                    Http2ConnectionException.ThrowUnless(value <= int.MaxValue, Http2Error.FlowControl);
                    settings = settings with { InitialWindowSize = (int)value };
                    break;
                case Http2Setting.MaxFrameSize:
                    Http2ConnectionException.ThrowUnless(value is >= FrameHead.MaxPayload and <= LargestFrameSize, Http2Error.Protocol);
                    break;
                case Http2Setting.MaxHeaderListSize:
                    settings = settings with { MaxHeaderListSize = value };
                    break;
            }
        }

        return settings;
    }
}
