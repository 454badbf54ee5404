using System.Buffers.Text;
using System.Globalization;
using Grpc.Core;

namespace Kv.Gateway.Ui;

/// <summary>Parses the query string of a web UI request.</summary>
internal readonly struct UiQuery(IQueryCollection query)
{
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

    /// <summary>Returns the error for an invalid parameter.</summary>
    public static RpcException Invalid(string name, string problem) => new(new Status(StatusCode.InvalidArgument, $"{name} {problem}"));
}
