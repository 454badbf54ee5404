using System.Text.Json;

namespace Kv.Gateway.V2;

/// <summary>An error of the v2 API.</summary>
/// <param name="code">etcd's number.</param>
/// <param name="cause">The path or parameter in question.</param>
/// <param name="index">The store's index; 0 where the request itself is wrong.</param>
internal sealed class V2Refusal(int code, string cause, long index = 0) : Exception($"{code}: {cause}")
{
    public const int KeyNotFound = 100, CompareFailed = 101, NotFile = 102, NotDirectory = 104, KeyExists = 105, RootReadOnly = 107, NotEmpty = 108, NoUser = 110,
        NoPreviousValue = 201, NoTtlNumber = 202, NoIndexNumber = 203, InvalidField = 209, InvalidForm = 210, ValueOnRefresh = 211, NoTtlOnRefresh = 212, RaftError = 300, IndexCleared = 401;

    /// <summary>The store's index.</summary>
    public long Index => index;

    /// <summary>The HTTP status.</summary>
    public int HttpStatus => code switch
    {
        KeyNotFound => StatusCodes.Status404NotFound,
        CompareFailed or KeyExists => StatusCodes.Status412PreconditionFailed,
        NotFile or NotEmpty => StatusCodes.Status403Forbidden,
        NoUser => StatusCodes.Status401Unauthorized,
        RaftError => StatusCodes.Status500InternalServerError,
        _ => StatusCodes.Status400BadRequest,
    };

    /// <summary>Writes the error as the body of an answer.</summary>
    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteNumber("errorCode", code);
        json.WriteString("message", Text(code));
        json.WriteString("cause", cause);
        json.WriteNumber("index", index);
        json.WriteEndObject();
    }

    private static string Text(int code) => code switch
    {
        KeyNotFound => "Key not found",
        CompareFailed => "Compare failed",
        NotFile => "Not a file",
        NotDirectory => "Not a directory",
        KeyExists => "Key already exists",
        RootReadOnly => "Root is read only",
        NotEmpty => "Directory not empty",
        NoUser => "The request requires user authentication",
        NoPreviousValue => "PrevValue is Required in POST form",
        NoTtlNumber => "The given TTL in POST form is not a number",
        NoIndexNumber => "The given index in POST form is not a number",
        InvalidField => "Invalid field",
        InvalidForm => "Invalid POST form",
        ValueOnRefresh => "Value provided on refresh",
        NoTtlOnRefresh => "A TTL must be provided on refresh",
        RaftError => "Raft Internal Error",
        IndexCleared => "The event in requested index is outdated and cleared",
        _ => throw new ArgumentOutOfRangeException(nameof(code), code, "an error without a text: add its row here"),
    };
}
