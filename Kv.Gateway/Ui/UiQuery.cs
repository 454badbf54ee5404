using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Grpc.Core;

namespace Kv.Gateway.Ui;

/// <summary>Parses the query string of a web UI request.</summary>
internal readonly struct UiQuery(IQueryCollection query)
{
    private const int MaxSearchBytes = 1024;

    /// <summary>Bytes in base64url; null when they are missing.</summary>
    /// <exception cref="RpcException">The parameter is not base64url.</exception>
    public byte[]? Bytes(string name)
    {
        if (Text(name) is not { } text)
        {
            return null;
        }

        try
        {
            return Base64Url.DecodeFromChars(text);
        }
        catch (FormatException)
        {
            throw Invalid(name, "is not base64url");
        }
    }

    /// <summary>Required, non-empty bytes.</summary>
    /// <exception cref="RpcException">The parameter is missing or not base64url.</exception>
    public byte[] RequiredBytes(string name) => Bytes(name) is { Length: > 0 } bytes ? bytes : throw Invalid(name, "is missing");

    /// <summary>A whole number within bounds; <paramref name="missing"/> when there is none.</summary>
    /// <exception cref="RpcException">The parameter is not a whole number within the bounds.</exception>
    public long Number(string name, long missing, long least, long most) =>
        Text(name) is not { } text ? missing
        : long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most ? number
        : throw Invalid(name, string.Create(CultureInfo.InvariantCulture, $"must be a whole number from {least} to {most}"));

    /// <summary>A string; null when it is missing or empty.</summary>
    public string? Text(string name) => query[name] is [{ Length: > 0 } text, ..] ? text : null;

    /// <summary>A text to search for; null when it is missing or empty.</summary>
    /// <exception cref="RpcException">The text is too long.</exception>
    public AsciiText? SearchText(string name) =>
        Text(name) is not { } text ? null
        : Encoding.UTF8.GetBytes(text) is { Length: <= MaxSearchBytes } bytes ? new AsciiText(bytes)
        : throw Invalid(name, $"has more than {MaxSearchBytes} bytes");

    /// <summary>Returns the error for an invalid parameter.</summary>
    public static RpcException Invalid(string name, string problem) => new(new Status(StatusCode.InvalidArgument, $"{name} {problem}"));
}
